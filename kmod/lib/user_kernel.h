/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parts of the kernel that arbiter/ and net/access.c need in user space. One thread uses these
 * files there, so nothing is atomic.
 */
#ifndef _DSTB_USER_KERNEL_H
#define _DSTB_USER_KERNEL_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/user.h"

#define container_of(ptr, type, member)	((type *)((char *)(ptr) - offsetof(type, member)))
#define min(a, b)	({ __auto_type _a = (a); __auto_type _b = (b); _a < _b ? _a : _b; })
#define max(a, b)	({ __auto_type _x = (a); __auto_type _y = (b); _x > _y ? _x : _y; })
#define min_t(type, a, b)	min((type)(a), (type)(b))
#define max_t(type, a, b)	max((type)(a), (type)(b))

#define READ_ONCE(x)		(x)
#define WRITE_ONCE(x, value)	((x) = (value))
#define data_race(x)		(x)		/* there is no race */
#define smp_rmb()		((void)0)	/* nor an order to keep */
#define xchg(ptr, value)	({ __auto_type _p = (ptr); int _old = *_p; *_p = (value); _old; })
#define atomic_t		int
#define atomic_read(ptr)	(*(ptr))
#define atomic_add(n, ptr)	(*(ptr) += (n))
#define atomic64_t		u64
#define atomic64_read(ptr)	(*(ptr))
#define atomic64_or(bits, ptr)	(*(ptr) |= (bits))
#define smp_load_acquire(ptr)	(*(ptr))	/* as for smp_rmb */
#define smp_store_release(ptr, value) (*(ptr) = (value)) /* likewise */

static inline u64 rol64(u64 word, unsigned int shift)
{
	return word << (shift & 63) | word >> (-shift & 63);
}

/* The program defines these two. The clock counts milliseconds, and never goes back. */
unsigned long dstb_user_clock(void);
void get_random_bytes(void *buf, size_t len);

static inline u64 get_random_u64(void)
{
	u64 value;

	get_random_bytes(&value, sizeof(value));
	return value;
}

#define HZ			1000UL
#define jiffies			dstb_user_clock()
#define jiffies_to_msecs(j)	((u32)(j))
#define msecs_to_jiffies(ms)	((unsigned long)(ms))
#define time_before(a, b)	((long)((a) - (b)) < 0)

#define vscnprintf		vsnprintf
#define memzero_explicit	explicit_bzero

/* Unlike snprintf(), these make the compiler accept that a text is cut. */
__printf(3, 4)
static inline void scnprintf(char *buf, size_t size, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(buf, size, format, args);
	va_end(args);
}

static inline void strscpy(char *to, const char *from, size_t size)
{
	scnprintf(to, size, "%s", from);
}

static inline bool str_has_prefix(const char *text, const char *prefix)
{
	return !strncmp(text, prefix, strlen(prefix));
}

#define ipv4_is_loopback(address)	(ntohl(address) >> 24 == IN_LOOPBACKNET)
#define ipv6_addr_loopback		IN6_IS_ADDR_LOOPBACK
#define ipv6_addr_equal			IN6_ARE_ADDR_EQUAL

static inline bool ipv6_prefix_equal(const struct in6_addr *a, const struct in6_addr *b, u32 bits)
{
	u32 whole = bits / 8;

	return !memcmp(a, b, whole) &&
	       !(bits % 8 && (a->s6_addr[whole] ^ b->s6_addr[whole]) >> (8 - bits % 8));
}

/* ---- lists, as in the kernel's list.h ---- */

struct list_head {
	struct list_head *next, *prev;
};

#define list_empty(head)	({ const struct list_head *_h = (head); _h->next == _h; })
#define list_entry_like(pos, ptr, member)	container_of(ptr, typeof(*(pos)), member)
#define list_first_entry(head, type, member)	container_of((head)->next, type, member)

#define list_for_each_entry(pos, head, member)						\
	for (pos = list_entry_like(pos, (head)->next, member); &pos->member != (head);	\
	     pos = list_entry_like(pos, pos->member.next, member))

#define list_for_each_entry_safe(pos, n, head, member)					\
	for (pos = list_entry_like(pos, (head)->next, member);				\
	     &pos->member != (head) && (n = list_entry_like(n, pos->member.next, member));	\
	     pos = n)

static inline void INIT_LIST_HEAD(struct list_head *head)
{
	head->next = head;
	head->prev = head;
}

static inline void list_add_tail(struct list_head *entry, struct list_head *head)
{
	*entry = (struct list_head) { head, head->prev };
	head->prev->next = entry;
	head->prev = entry;
}

static inline void list_del(struct list_head *entry)
{
	entry->prev->next = entry->next;
	entry->next->prev = entry->prev;
}

static inline size_t list_count_nodes(const struct list_head *head)
{
	const struct list_head *entry;
	size_t count = 0;

	for (entry = head->next; entry != head; entry = entry->next)
		count++;
	return count;
}

#endif /* _DSTB_USER_KERNEL_H */
