package table

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A memberRow belongs to a tenant. Only the last two fields are no columns.
type memberRow struct {
	tenant, id, value int
	lacksTenant, gone bool
}

func memberLines(rows []memberRow) []string {
	objects := make([]object, len(rows))
	for i, r := range rows {
		objects[i] = object{"tenant": r.tenant, "id": r.id, "value": r.value}
		if r.lacksTenant {
			delete(objects[i], "tenant")
		}
		if r.gone {
			objects[i]["gone"] = true
		}
	}
	return linesOf(objects)
}

// upsertMembers returns the rows after an upsert of distinct ids, and whether the upsert must be refused.
func upsertMembers(rows, batch []memberRow, o deltaskip.UpsertOptions, isDeclared bool) (_ []memberRow, refused bool) {
	byTenant := len(o.Keys) == 2
	isChecked := !o.ReplaceAllMatches && !(isDeclared && byTenant)
	rows = slices.Clone(rows)
	for _, next := range batch {
		matches := func(r memberRow) bool { return r.id == next.id && (!byTenant || r.tenant == next.tenant) }
		stays := func(r memberRow) bool { return o.InsertOnly || o.KeepNewer && r.value > next.value }
		var matched, removed []memberRow
		rows = slices.DeleteFunc(rows, func(r memberRow) bool {
			if matches(r) {
				matched = append(matched, r)
			}
			if matches(r) && !stays(r) {
				removed = append(removed, r)
			}
			return matches(r) && !stays(r)
		})
		isOther := func(r memberRow) bool { return isDeclared && !next.lacksTenant && r.tenant != next.tenant }
		amongSeveral := len(removed) > 0 && len(matched) > 1
		refused = refused || isChecked && !o.InsertOnly && (amongSeveral || slices.ContainsFunc(matched, isOther))
		if next.lacksTenant && len(removed) > 0 {
			next = memberRow{tenant: removed[0].tenant, id: next.id, value: next.value, gone: next.gone}
		}
		if !next.gone && len(removed) == len(matched) && (len(removed) > 0 || !o.UpdateOnly) {
			rows = append(rows, next)
		}
	}
	return rows, refused
}

func TestRandomUpsertsByAPartOfTheKey(t *testing.T) {
	const list = "tenant bigint, id bigint, value bigint"
	outcomes := map[bool]int{}
	for seed := range allcases.Share[uint64](75, 600) {
		random := rand.New(rand.NewPCG(allcases.Seed(), seed))
		sometimes := func(n int) bool { return random.IntN(n) == 0 }
		var d deltaskip.Definition
		isDeclared := !sometimes(3)
		if isDeclared {
			d.Keys = []string{"tenant", "id"}
		}
		if sometimes(3) {
			d.PartitionBy = []string{"tenant"}
		}
		rows := make([]memberRow, 1+random.IntN(5))
		for i := range rows {
			rows[i] = memberRow{tenant: random.IntN(2), id: random.IntN(5), value: random.IntN(3)}
		}
		table := tableWith(t, columnsWith(list), d, memberLines(rows)...)

		o := deltaskip.UpsertOptions{Keys: []string{"ID"}, OrderBy: "value", Deleted: "gone"}
		if sometimes(4) {
			o.Keys = []string{"id", "Tenant"}
		}
		o.ReplaceAllMatches = sometimes(6)
		o.KeepNewer = sometimes(4)
		o.UpdateOnly = sometimes(3)
		o.Partial = o.UpdateOnly && !o.ReplaceAllMatches && len(o.Keys) == 1
		input := columnsWith(list + ", gone boolean")
		if o.InsertOnly = !o.UpdateOnly && sometimes(8); o.InsertOnly {
			o.Deleted = ""
			input = columnsWith(list)
		}
		var batch []memberRow
		for _, id := range random.Perm(5)[:1+random.IntN(3)] {
			next := memberRow{tenant: random.IntN(2), id: id, value: random.IntN(3)}
			next.gone = !o.InsertOnly && sometimes(5)
			next.lacksTenant = len(o.Keys) == 1 && (o.Partial || next.gone) && sometimes(2)
			batch = append(batch, next)
		}

		want, refused := upsertMembers(rows, batch, o, isDeclared)
		err := upsertRoutes[seed%2](t, table, o, jsonBatch(t, input, memberLines(batch)...))
		call := fmt.Sprintf("seed %d: %+v\nof %v\non %v with the key %s", seed, o, batch, rows, d.Keys)
		if _, isRefusal := errors.AsType[*deltaskip.KeyError](err); isRefusal != refused || err != nil && !refused {
			t.Fatalf("%s\ngot %v, want a refusal: %t", call, err, refused)
		}
		if outcomes[refused]++; refused {
			want = rows
		}
		if got := jsonLines(t, table); !slices.Equal(got, slices.Sorted(slices.Values(memberLines(want)))) {
			t.Fatalf("%s\ngives %s\nwant  %v", call, got, want)
		}
	}
	if outcomes[true] == 0 || outcomes[false] == 0 {
		t.Errorf("%d upserts were refused, and %d passed", outcomes[true], outcomes[false])
	}
}

func TestRowsOfTwoTenantsDoNotSupersedeEachOther(t *testing.T) {
	s := columnsWith("tenant string, id bigint, seq bigint")
	table := tableWith(t, s, deltaskip.Definition{Keys: []string{"tenant", "id"}})
	batch := jsonBatch(t, s, `{"tenant":"a","id":1,"seq":1}`, `{"id":1,"seq":2}`, `{"tenant":"b","id":1,"seq":3}`)
	_, err := table.UpsertWith(t.Context(), deltaskip.UpsertOptions{Keys: []string{"id"}, OrderBy: "seq"}, batch)
	const want = "row 2, key id = 1: the row has tenant = b, and matches one with tenant = a: " +
		"use the declared key tenant,id, or set ReplaceAllMatches"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v", err)
	}
}

func TestGeneratedPartOfTheDeclaredKey(t *testing.T) {
	s := columnsWith("id bigint, n bigint, note string, tens bigint",
		[3]string{"tens", "delta.generationExpression", "n div 10"})
	for _, upsert := range upsertRoutes {
		table := tableWith(t, s, deltaskip.Definition{Keys: []string{"tens", "id"}}, `{"id":1,"n":11}`)
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true}
		must(0, upsert(t, table, o, jsonBatch(t, s, `{"id":1,"note":"a"}`)))
		must(0, upsert(t, table, o, jsonBatch(t, s, `{"id":1,"n":12}`)))
		if _, ok := errors.AsType[*deltaskip.KeyError](upsert(t, table, o, jsonBatch(t, s, `{"id":1,"n":21}`))); !ok {
			t.Errorf("the row has got another key: %s", jsonLines(t, table))
		}
	}
}

// Whichever tenant comes first gets the id. The calls that share a version with the refused ones must succeed.
func TestRefusedMatchesLeaveOtherCallsAlone(t *testing.T) {
	const ids = 20
	s := columnsWith("tenant bigint, id bigint")
	table := tableWith(t, s, deltaskip.Definition{Keys: []string{"tenant", "id"}})
	var errs [ids][2]error
	var callers sync.WaitGroup
	for id := range ids {
		for tenant := range 2 {
			batch := jsonBatch(t, s, fmt.Sprintf(`{"tenant":%d,"id":%d}`, tenant, id))
			callers.Go(func() { _, errs[id][tenant] = table.Upsert(t.Context(), batch, "id") })
		}
	}
	callers.Wait()
	var want []string
	for id, pair := range errs {
		winner := max(0, slices.Index(pair[:], nil))
		if _, refused := errors.AsType[*deltaskip.KeyError](pair[1-winner]); !refused || pair[winner] != nil {
			t.Errorf("id %d: %v", id, pair)
		}
		want = append(want, fmt.Sprintf(`{"id":%d,"tenant":%d}`, id, winner))
	}
	if got := jsonLines(t, table); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("got %s", got)
	}
}

func TestOrderOfStrings(t *testing.T) {
	s := columnsWith("id bigint, at string")
	line := func(at string) string { return fmt.Sprintf(`{"at":%q,"id":1}`, at) }
	for _, c := range []struct {
		older, newer string
		compare      func(a, b string) (int, error)
		refused      bool
	}{
		{older: "9", newer: "10"},
		{older: "2026-01-31T12:00:00.12Z", newer: "2026-01-31T12:00:00.123Z"},
		{older: "1.9.10", newer: "1.10.0", refused: true},
		{older: "10", newer: "9", compare: deltaskip.CompareBytes},
	} {
		for _, upsert := range upsertRoutes {
			o := deltaskip.UpsertOptions{Keys: []string{"id"}, OrderBy: "at", CompareText: c.compare, KeepNewer: true}
			inBatch := tableWith(t, s, deltaskip.Definition{})
			inTable := tableWith(t, s, deltaskip.Definition{}, line(c.newer))
			for table, lines := range map[*deltaskip.Table][]string{
				inBatch: {line(c.newer), line(c.older)},
				inTable: {line(c.older)},
			} {
				err := upsert(t, table, o, jsonBatch(t, s, lines...))
				if _, refused := errors.AsType[*deltaskip.KeyError](err); refused != c.refused {
					t.Errorf("%s: got %v", lines, err)
				}
				if got := jsonLines(t, table); !c.refused && !slices.Equal(got, []string{line(c.newer)}) {
					t.Errorf("%s: got %s", lines, got)
				}
			}
		}
	}
}
