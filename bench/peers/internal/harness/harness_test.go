package harness

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// scripted returns a contestant that notes its turns, and always has the same result.
func scripted(name string, turns *string, r Result, err error) *Contestant {
	return &Contestant{Name: name, Run: func(first bool) (Result, error) {
		if first {
			*turns += strings.ToUpper(name)
		} else {
			*turns += name
		}
		return r, err
	}}
}

func TestContestantsTakeTurns(t *testing.T) {
	broken := errors.New("broken")
	tests := []struct {
		name   string
		race   Race
		second error
		turns  string
	}{
		{"all rounds", Race{Rounds: 3}, nil, "ABabab"},
		{"a slow one stops", Race{Rounds: 3, Patience: 5 * time.Second}, nil, "ABaa"},
		{"a failure ends the race", Race{Rounds: 3}, broken, "AB"},
	}
	for _, tt := range tests {
		var turns string
		err := tt.race.Run([]*Contestant{
			scripted("a", &turns, Result{Seconds: 1}, nil),
			scripted("b", &turns, Result{Seconds: 10}, tt.second),
		})
		if turns != tt.turns || !errors.Is(err, tt.second) {
			t.Errorf("%s: the turns are %s, with the error %v", tt.name, turns, err)
		}
	}
}

func TestAgreeNamesWhoDiffers(t *testing.T) {
	all := []*Contestant{
		{Name: "unchecked", Results: []Result{{}}},
		{Name: "a", Results: []Result{{Answer: "1"}, {}}},
		{Name: "b", Results: []Result{{Answer: "1"}, {Answer: "2"}}},
	}
	if err := Agree(all[:2]); err != nil {
		t.Error(err)
	}
	if err := Agree(all); err == nil || err.Error() != "b has 2, but a has 1" {
		t.Errorf("got %v", err)
	}
}

func TestSession(t *testing.T) {
	s, err := Start(exec.Command("cat"))
	if err != nil {
		t.Fatal(err)
	}
	var r Result
	if err := s.Ask(`{"seconds": 2}`, &r); err != nil || r.Seconds != 2 {
		t.Errorf("got %+v, %v", r, err)
	}
	if !Alive(s.PID()) || PeakKiB(s.PID()) == 0 {
		t.Error("the process has no memory")
	}
	if err := s.Close(time.Minute); err != nil || Alive(s.PID()) {
		t.Errorf("the process hasn't ended well: %v", err)
	}
}
