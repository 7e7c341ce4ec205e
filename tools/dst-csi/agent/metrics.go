// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"fmt"
	"net/http"
	"regexp"

	"dst.internal/csi/api"
)

var volumeLabel = regexp.MustCompile(`[{,]volume="[^"]*"`)

// ServeHTTP serves "dstctl metrics". Each series of a volume also gets the labels of its claim.
func (a *Agent) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	text, stderr, err := a.Host.Exec("dstctl", "metrics")
	if err != nil && len(text) == 0 {
		http.Error(w, string(stderr), http.StatusInternalServerError)
		return
	}
	var volumes api.DstVolumeList
	_ = a.client.List(request.Context(), &volumes) // after an error, serve the metrics without these labels
	claims := map[string]string{}
	for _, v := range volumes.Items {
		claims[fmt.Sprintf("volume=%q", v.Name)] =
			fmt.Sprintf(",claim_namespace=%q,claim=%q", v.Spec.Claim.Namespace, v.Spec.Claim.Name)
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = fmt.Fprint(w, volumeLabel.ReplaceAllStringFunc(string(text), func(label string) string {
		return label + claims[label[1:]]
	}))
}
