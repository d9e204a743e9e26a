package coverage

import "fmt"

// Votes counts the voting nodes, and those of them that answer.
type Votes struct{ Voters, Answer int }

// CountVotes counts the voters that answer.
func CountVotes(voters []string, answers func(node string) bool) Votes {
	v := Votes{Voters: len(voters)}
	for _, name := range voters {
		if answers(name) {
			v.Answer++
		}
	}
	return v
}

// Needed returns the size of a quorum.
func (v Votes) Needed() int { return v.Voters/2 + 1 }

// String says what the loss of another node means.
func (v Votes) String() string { return v.Describe(true) }

// Describe is String for a node that may have no quorum although enough voters answer, as during an election.
func (v Votes) Describe(quorum bool) string {
	more := ""
	if v.Answer < v.Voters {
		more = " more"
	}

	answer := fmt.Sprintf("%d of %d voting nodes answer%s.", v.Answer, v.Voters, map[bool]string{true: "s"}[v.Answer == 1])
	switch spare := v.Answer - v.Needed(); {
	case v.Voters == 0:
		return "It is not known which nodes have a vote."
	case v.Voters == 1 && spare < 0:
		return "The only voting node does not answer. Nothing can be changed until it does."
	case spare < 0:
		return answer + fmt.Sprintf(" Nothing can be changed until %d do.", v.Needed())
	case !quorum:
		return answer + " Nothing can be changed until this node is up to date and knows the leader."
	case v.Voters == 1:
		return "One node has a vote. If it fails, nothing can be changed."
	case spare == 0:
		return answer + " If one" + more + " fails, nothing can be changed."
	case spare == 1:
		return answer + " One" + more + " may fail."
	default:
		return answer + fmt.Sprintf(" %d%s may fail.", spare, more)
	}
}
