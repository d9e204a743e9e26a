package base

import (
	"time"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/spf13/cobra"
)

// PeriodFlag is DurationVar for a period as text.ParsePeriod reads it, which may have days.
func PeriodFlag(c *cobra.Command, into *time.Duration, name string, value time.Duration, usage string) {
	*into = value
	c.Flags().Var((*period)(into), name, usage)
}

type period time.Duration

func (p *period) String() string { return time.Duration(*p).String() }
func (p *period) Type() string   { return "duration" }

func (p *period) Set(typed string) error {
	length, err := text.ParsePeriod(typed)
	if err != nil {
		return err
	}

	*p = period(length)
	return nil
}
