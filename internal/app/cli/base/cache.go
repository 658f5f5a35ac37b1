package base

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"

	"github.com/deltaskip/deltaskip/internal/store/storekind"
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
		o := diskcache.Options{Table: WithoutParameters(table), Logger: slog.New(warningHandler{a.warnAside})}
		cache, err := diskcache.New(store, a.CacheDir, o)
		if err != nil {
			a.Warn(fmt.Errorf("the cache can't be used, so the command makes more requests. Give --cache or %s a "+
				"directory that it may write to: %w", cacheVariable, err))
			a.WithoutCache() // a command may open the table several times
			return store, nil
		}
		return cachedStore{cache, store}, nil
	}
}

// WithoutCache makes the command read the store itself, as it must if it verifies or repairs a table.
func (a *App) WithoutCache() {
	a.CacheDir = ""
	a.cacheRows = false
}

// warnAside is like [App.Warn], for any goroutine. a.Stderr is not for concurrent use.
func (a *App) warnAside(err error) {
	fmt.Fprintf(&VisibleWriter{Writer: a.rawErr}, "deltaskip: %s\n", OneLine(err))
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
