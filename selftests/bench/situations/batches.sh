# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A program writes 4 KiB to a mirror of a local disk and one that is 0.2 ms away, with one system call for each write. This runs
# on Linux 6.12 in a VM that counts instructions: those of both ends, above the raw disk, without idle time. In one kernel, the
# same workers serve both ends. A target apart is `dst-serve` at real-time priority, so the workers only send, as on two machines.
# The peers do not encrypt, so DST has `--encryption off` here.
# counts instructions
# systems: dst md
there=127.0.0.1 encryption=off
echo 16 > /proc/sys/vm/nr_hugepages
mkfifo /tmp/go
exec 3<> /tmp/go

# cost DEPTH NICE [FIO-OPTION...]: sets $each to the instructions of a write to $dev, and $iops
cost() {
	local said
	nice -n "$2" fio --name=cost --filename="$dev" --rw=randwrite --iodepth="$1" --thread --ioengine=io_uring --direct=1 --mem=shmhuge \
		--norandommap --gtod_reduce=1 --scramble_buffers=0 --exec_prerun='(echo > /tmp/go)' --time_based --runtime=10 "${@:3}" &> /dev/null &
	said=$(chrt -f 2 python3 -S /x/bench/guest/busy.py near /tmp/go)
	kill $!
	wait $! || :
	read -r each iops <<< "$said"
}
# figures TARGET
figures() {
	local nice depth
	tc qdisc add dev lo root netem delay 100us limit 100000
	for nice in -10 0 19; do
		cost 32 $nice
		figure "$1, depth 32, nice $nice" $((each - raw)) instructions '<=' 22000
	done
	for depth in 1 2 4 8 32; do
		cost $depth 0
		figure "$1, writes at depth $depth" "$iops" "a second"
	done
	cost 4 0 --iodepth_batch_complete_min=0
	figure "$1, writes at depth 4, polling" "$iops" "a second"
	tc qdisc del dev lo root
}

for name in near far; do
	disk $name 18 irqmode=0
	dd if=/dev/zero of=/dev/$name bs=1M count=18 oflag=direct status=none
done
dev=/dev/near cost 1 0
raw=$each
mirror /dev/near /dev/far
figures "one kernel"
[ "$system" = dst ] || exit 0
down
truncate -s 18M /tmp/apart
chrt -f 1 dst-serve apart /tmp/apart --listen $there &> /dev/null &
sleep 1
create mirror /dev/near dst://$there/apart --same-machine
figures "target apart"
