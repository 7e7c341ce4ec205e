#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Debian's Prometheus scrapes Debian's node exporter, and answers each query of the dashboard.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

dashboard=/usr/share/dst/dashboard.json

# get PATH [QUERY]: asks Prometheus
get() { busybox wget -qO - "http://127.0.0.1:9090/api/v1/$1${2:+?query=$2}"; }
# queries FILTER: prints these texts of the dashboard for a URL, with the variables replaced as Grafana does
queries() { jq -r "$1"' | gsub("\\$(instance|volume)"; ".*") | gsub("\\$__rate_interval"; "5m") | @uri' $dashboard; }
# shows TITLE CONDITION: the values of the panel's last query meet this condition of jq
shows() {
	get query "$(queries ".panels[] | select(.title == \"$1\").targets[-1].expr")" |
		jq -e "[.data.result[].value[1] | tonumber] | debug | $2"
}
publish() { local m; for m in a b; do on $m metrics --output "$BATS_TEST_TMPDIR/$m/dst.prom"; done; sleep 20; }

@test "each query of the dashboard has an answer, and the alert rules see a pool that fills" {
	local m port=9100 query asked=0 tmp=$BATS_TEST_TMPDIR
	requires file /x/prometheus
	bytes=36M hosts a b
	for m in a b; do
		pool $m --overcommit 2
		mkdir "$tmp/$m"
		background /x/prometheus/usr/bin/prometheus-node-exporter --web.listen-address 127.0.0.1:$((port++)) --log.level warn \
			--collector.disable-defaults --collector.diskstats --collector.textfile --collector.textfile.directory "$tmp/$m"
	done
	cat > "$tmp/prometheus.yml" <<- END
		global: {scrape_interval: 5s, evaluation_interval: 5s}
		rule_files: [/usr/share/dst/alerts.yml]
		scrape_configs: [{job_name: node, static_configs: [{targets: ["127.0.0.1:9100", "127.0.0.1:9101"]}]}]
	END
	on a volume create v --size 20M --on a,b
	background /x/prometheus/usr/bin/prometheus --config.file "$tmp/prometheus.yml" --storage.tsdb.path "$tmp/tsdb" --log.level warn
	retry 60 get query up
	publish
	shows Health '. == [0]'
	shows 'Pools in trouble' '. == [0]'
	yes | dd of="$(device a)" bs=64k count=208 iflag=fullblock oflag=direct conv=fsync status=none
	dd if="$(device a)" of=/dev/null bs=4k count=100 iflag=direct status=none
	on a node suspend v 1
	publish

	for query in $(queries '.panels[].targets[].expr'); do
		[[ $(get query "$query") == *'"value":'* ]] || { echo "no answer to $query"; false; }
		asked=$((asked + 1))
	done
	equal queries $asked "$(grep -c '"expr"' $dashboard)"
	for m in instance volume; do
		query=$(queries ".templating.list[].query | capture(\"^label_values.(?<series>.*), $m.$\").series")
		get "label/$m/values?match[]=$query" | jq -e '.data | length > 0'
	done
	shows Volumes '. == [1]'
	shows Health '. == [1]'
	shows 'Stale machines' '. == [0]'
	shows 'Pools in trouble' '. == [2]'
	shows 'Pool data' 'length == 2 and all(. > 0.8 and . < 1)'
	shows Throughput '.[0] > 0'
	get rules | jq -e '.data.groups[0].rules | all(.health == "ok")'
	equal "volumes that are down" "$(get alerts | grep -c DstVolumeDown)" 0
	equal alerts "$(get alerts | jq -r '.data.alerts[] | select(.state == "firing").labels.alertname' | xargs)" "DstPoolFilling DstPoolFilling"
}
