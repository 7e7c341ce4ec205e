# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# etcd and an API server at 10.96.0.1:443, where pods expect it. Needs a network namespace of its own, and an empty folder in $run.
# shellcheck disable=SC2154 # run
export KUBECONFIG=$run/admin.json

# kubeconfig TOKEN: prints one
kubeconfig() {
	echo '{"apiVersion": "v1", "kind": "Config", "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
		"clusters": [{"name": "c", "cluster": {"server": "https://10.96.0.1", "certificate-authority": "cert"}}],
		"users": [{"name": "u", "user": {"token": "'"$1"'"}}]}'
}
# serve PROGRAM ARGUMENT...: runs it in the background, with its log and its process ID in $run
serve() { "$@" &>> "$run/$1.log" & echo $! > "$run/$1.pid"; disown; }

start_api() {
	if [ ! -e "$KUBECONFIG" ]; then
		ip address add 10.96.0.1/32 dev lo
		# The clocks of the machines differ from this one.
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 3650 -subj /CN=api \
			-addext subjectAltName=IP:10.96.0.1 -keyout "$run/key" -out "$run/cert" 2> /dev/null
		echo "$(openssl rand -hex 16),admin,admin,system:masters" > "$run/tokens"
		kubeconfig "$(cut -d, -f1 "$run/tokens")" > "$KUBECONFIG"
	fi
	serve etcd --data-dir "$run/etcd" --unsafe-no-fsync --heartbeat-interval 1000 --election-timeout 5000
	serve kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.96.0.1 --secure-port 443 \
		--service-cluster-ip-range 10.96.0.0/24 --tls-cert-file "$run/cert" --tls-private-key-file "$run/key" \
		--token-auth-file "$run/tokens" --authorization-mode RBAC --service-account-key-file "$run/cert" \
		--service-account-signing-key-file "$run/key" --service-account-issuer https://10.96.0.1 \
		--allow-privileged --kubelet-preferred-address-types InternalIP "$@"
	until kubectl get --raw /readyz &> /dev/null; do
		kill -0 $! || { tail "$run/kube-apiserver.log"; return 1; }
		sleep 3
	done
}
