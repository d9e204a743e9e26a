package rules

func reportReturnRules() Rules { return report(noScope) }
