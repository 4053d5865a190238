package raftlog

import (
	"slices"
	"testing"
)

func TestElectionOffsetRotatesTheFollowers(t *testing.T) {
	voters := []ServerID{"a@1", "b@1", "c@1", "d@1", "e@1"}
	for offset, want := range map[int][]int{0: {0, 1, 2, 3}, 1: {3, 0, 1, 2}, 6: {2, 3, 0, 1}, -1: {1, 2, 3, 0}} {
		var got []int
		for _, id := range append(slices.Clone(voters), "nonvoter@1") {
			if rank, votes := electionRank(voters, id, "b@1", offset); votes {
				got = append(got, rank)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("offset %d: ranks %v, want %v", offset, got, want)
		}
	}
}
