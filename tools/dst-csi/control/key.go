// SPDX-License-Identifier: GPL-2.0

package control

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const keyPeriod = 10 * time.Second

// provideKey keeps a key in the entry "default" of the Secret, so that the chart need not render a random key. If
// the entry "key" exists, provideKey copies it to "default", because a later "helm upgrade" may omit "key".
func (c *Controller) provideKey(ctx context.Context) error {
	if c.Secret == "" {
		return nil
	}
	old := new(core.Secret)
	if err := c.fresh.Get(ctx, client.ObjectKey{Namespace: c.Namespace, Name: c.Secret}, old); err != nil {
		return err
	}
	key, given := old.Data["key"]
	if kept, has := old.Data["default"]; has && (!given || bytes.Equal(kept, key)) {
		return nil
	}
	if !given {
		var random [32]byte
		_, _ = rand.Read(random[:]) // it never fails
		key = fmt.Appendf(nil, "%x", random)
	}
	secret := old.DeepCopy()
	secret.StringData = map[string]string{"default": string(key)}
	return c.client.Patch(ctx, secret, client.MergeFromWithOptions(old, client.MergeFromWithOptimisticLock{}))
}
