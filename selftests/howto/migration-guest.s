# SPDX-License-Identifier: GPL-2.0
# The guest of the test "migration": one boot sector. It writes n to sector n, waits for the next timer interrupt, and reads the
# sector back. Then it prints a line to QEMU's debug console. After an error or wrong data it prints an X, and stops.
	.code16
	.set	buffer, 0x8000
	.set	console, 0xe9
	xor	%ax, %ax
	mov	%ax, %ds
	sti
	mov	$1, %ebx
next:	mov	%ebx, buffer
	mov	%ebx, sector
	mov	$0x43, %ah		# write
	call	disk
	hlt
	movl	$0, buffer
	mov	$0x42, %ah		# read
	call	disk
	cmp	buffer, %ebx
	jne	bad
	mov	$10, %al
	out	%al, $console
	inc	%ebx
	jmp	next

disk:	xor	%al, %al
	mov	$0x80, %dl
	mov	$packet, %si
	int	$0x13
	jc	bad
	ret

bad:	mov	$'X', %al
	out	%al, $console
	cli
	hlt

packet:	.word	16, 1, buffer, 0
sector:	.quad	0
	.org	510
	.word	0xaa55
