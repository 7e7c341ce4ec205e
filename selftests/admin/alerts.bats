#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Somebody is told: dstctl monitor, its mail, the metrics, and the scrub of all volumes. system/packages tests their units.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# monitored [OPTION...]: starts a monitor. Its command notes each event in $told and its text in $text, unless $broken exists.
monitored() {
	export told=$BATS_TEST_TMPDIR/told text=$BATS_TEST_TMPDIR/text broken=$BATS_TEST_TMPDIR/broken
	: > "$told"
	background dstctl monitor --run '[ ! -e $broken ] && cat > $text && echo $DST_VOLUME:$DST_EVENT >> $told' "$@"
}
told_so_far() { [ "$(paste -sd ' ' "$told")" = "$1" ]; }
# told_within SECONDS EVENTS: waits until exactly these events have been told
told_within() { retry "$1" told_so_far "$2" || { cat "$told"; return 1; }; }
metric() { dstctl metrics | awk -v series="$1" '$1 == series { print $2 }'; }

@test "a disk is pulled: the alert alone leads to the repair, and the good news follows" {
	local repair
	filled_mirror
	monitored
	disk_gone b
	writes 8388608
	told_within 90 v:node-failed
	cat "$text"
	disk c 32 > /dev/null
	repair=$(grep -m 1 '^ *dstctl ' "$text")
	${repair/NEW-DISK//dev/c}
	told_within 60 "v:node-failed v:healthy"
	dstctl status
	intact
}

@test "a short outage needs nobody; a long one is told once" {
	pair 8 --grace 1
	monitored --delay 20
	cut
	sleep 10
	heal
	in_sync v
	sleep 30
	told_so_far ""
	cut
	told_within 40 v:node-missing
	grep "node 1 (dst://$far:7700/b): outdated" "$text"
	sleep 20
	told_so_far v:node-missing
}

@test "a node that is lost again and again is told" {
	pair 8
	monitored
	sleep 1
	for _ in 1 2 3 4 5; do
		told_so_far ""
		kill_connections init 7700
		sleep 5
	done
	told_within 20 v:node-flapping
	status_says "was away 5 times"
	equal metric "$(dstctl metrics | awk '/^dst_node_outages_total.*node="1"/ { print $2 }')" 5
}

@test "an alert is repeated until the command succeeds, and again after --repeat" {
	warning_allow 'has failed with status'
	local_pair 8
	defer rm -rf /etc/dst
	dstctl config save
	stop v
	touch "$BATS_TEST_TMPDIR/broken"
	monitored --delay 0 --repeat 20
	sleep 5
	rm "$broken"
	told_so_far ""
	told_within 70 v:down
	sleep 15
	told_so_far v:down
	told_within 20 "v:down v:down"
}

@test "a problem from before the monitor's start is told, and a worse one after it" {
	mirrored 3 8 --grace 1
	unexport_host 1
	monitored --delay 5
	told_within 30 v:node-missing
	unexport_host 2
	told_within 30 "v:node-missing v:down"
	export_host 1
	export_host 2
	told_within 60 "v:node-missing v:down v:healthy"
}

@test "a volume that is saved but does not run is told, also without the module, which stays unloaded" {
	local_pair 8
	defer rm -rf /etc/dst
	dstctl config save
	monitored --delay 15
	stop v
	module_unload
	defer module_load
	told_within 40 v:down
	grep -F "dstctl config restore" "$text"
	equal metric "$(metric 'dst_volume_down{volume="v"}')" 1
	dstctl volume scrub --all
	[ ! -d /sys/module/dstblk ]
	defer dstctl policy unload mirror
	defer _volume_gone v init
	dstctl config restore
	told_within 30 "v:down v:healthy"
}

@test "scrub --all compares each mirror, and differences are told" {
	export prefilled=1
	warning_allow 'is left out: it is'
	local_pair 8 --checksums off
	policies linear
	disk c 8 > /dev/null
	volume plain --policy linear /dev/c --checksums off
	monitored
	spoil /dev/b 4096 4096
	equal started "$(dstctl volume scrub --all --json | jq -c .started)" '["v"]'
	told_within 30 v:copies-differ
	equal metric "$(metric 'dst_volume_mismatched_bytes{volume="v"}')" 4096
	dstctl node suspend v 1
	dstctl volume scrub --all 2>&1 | grep "volume v is left out: it is degraded"
}

@test "the example command sends mail" {
	local folder
	# The mailer is set-group-ID, which the root file system of virtual time does not support.
	for folder in /var/mail /var/spool/dma; do
		mount -t tmpfs -o gid=mail,mode=2775 mail $folder
		defer umount -l $folder
	done
	DST_MAIL_TO=nobody dstctl monitor --test --run /usr/lib/dst/notify-mail
	retry 20 grep -s "^Subject: DST on .*: this is a test" /var/mail/nobody
	retry 20 grep "Alerts of DST come this way" /var/mail/nobody
}

@test "the metrics are valid, tell the state, and have all that the alert rules use" {
	local file=$BATS_TEST_TMPDIR/dst.prom name odd='/dev/a"\x'
	disk c 8 > /dev/null
	exported e /dev/c
	target=serve exported f "$BATS_TEST_TMPDIR/f" --create 4M --listen 127.0.0.1:7701
	policies mirror
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	ln -s a "$odd"
	defer rm "$odd"
	volume v --policy mirror "$odd" /dev/b
	in_sync v
	equal healthy "$(metric 'dst_volume_tolerated_failures{volume="v"}') $(metric 'dst_volume_degraded{volume="v"}')" "1 0"
	dstctl node suspend v 1
	equal degraded "$(metric 'dst_volume_tolerated_failures{volume="v"}') $(metric 'dst_volume_degraded{volume="v"}')" "0 1"
	equal node "$(metric 'dst_node_state{volume="v",node="1",address="/dev/b",state="suspended"}')" 1
	dstctl metrics --output "$file"
	equal mode "$(stat -c %a "$file")" 644
	promtool check metrics < "$file"
	# pools/pool-status.bats, dashboard.bats, second-site.bats and snapshots-follow.bats check those of pools.
	grep -oE '\bdst_[a-z_]+' /usr/share/dst/alerts.yml | sort -u | grep -vE '^dst_pool_|_unready_copies|_copy_unused|_auto_snapshot_|_schedule_' |
		while read -r name; do grep -q "^${name}[{ ]" "$file"; done
	run -1 setpriv --reuid=nobody --inh-caps=-all dstctl metrics
	[[ $output == *$'\ndst_metrics_success 0\n'* && $output != *dst_volume* ]]
}
