# shellcheck shell=bash disable=SC2034 # whoever reads this file has a use for it
# SPDX-License-Identifier: GPL-2.0
# Kernel messages that make a test fail: a regular expression for grep -E.
complaints='BUG:|kernel BUG at|WARNING:|KASAN|UBSAN|KFENCE|KCSAN|possible circular locking|possible recursive|inconsistent lock state'
complaints+='|suspicious RCU|bad unlock balance|held lock freed|lock held when returning|still has locks held|possible irq lock'
complaints+='|INFO: trying to register|Invalid wait context|ODEBUG|blocked for more than|blocked in I/O wait for more than'
complaints+='|Oops|general protection|scheduling while atomic|sleeping function called|refcount_t|detected stalls?|self-detected stall'
complaints+='|soft lockup|hard LOCKUP|kmemleak: .* new suspected|unregister_netdevice: waiting|page allocation failure|list_(add|del) corruption'
complaints+='|Call Trace:|Kernel panic|unable to handle|workqueue: .* flush|slab-|Objects remaining'
