package base

import (
	"context"
	"errors"
	"net/url"

	"github.com/deltaskip/deltaskip/internal/base/storekind"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
)

// cacheVariable is the environment variable with the default of --cache.
const cacheVariable = "DELTASKIP_CACHE"

// withCache returns a function that opens tables, and keeps the logs of distant ones in the folder of --cache.
func (a *App) withCache(open OpenStore) OpenStore {
	return func(ctx context.Context, table string, follow []string) (Store, error) {
		store, err := open(ctx, table, follow)
		if err != nil || a.CacheDir == "" {
			return store, err
		}
		if !storekind.IsRemote(store) {
			return store, nil
		}
		cache, err := diskcache.New(store, a.CacheDir, diskcache.Options{Table: WithoutParameters(table)})
		if err != nil {
			return nil, errors.Join(err, store.Close())
		}
		return cachedStore{cache, store}, nil
	}
}

// WithoutParameters returns the URL of a table without its parameters, which say how to reach it.
func WithoutParameters(table string) string {
	u, err := url.Parse(table)
	if err != nil {
		return table
	}
	u.RawQuery = ""
	return u.String()
}

// A cachedStore closes both stores.
type cachedStore struct {
	*diskcache.Store
	distant Store
}

func (s cachedStore) Close() error { return errors.Join(s.Store.Close(), s.distant.Close()) }
