# Prints where the time of .ci/run went. The first file has a line for each step: NAME|SECONDS. The second one has a
# line from .ci/timed for each program: STEP|KIND|USER SECONDS|SYSTEM SECONDS|FOLDER.
BEGIN { FS = "|" }

NR == FNR {
	steps[++count] = $1
	elapsed[$1] = $2
	next
}

NF == 5 {
	kind = $2 ~ /^(compile|link|test)$/ ? $2 : "other"
	spent[$1, kind] += $3 + $4
	spent["all", kind] += $3 + $4
	if (kind == "test") {
		folder = index($5, top) == 1 ? "." substr($5, length(top) + 1) : $5
		packages[$1 ": " folder] += $3 + $4
	}
}

END {
	print "\n                      processor seconds for"
	print "step         elapsed  compiling  linking  tests  linters and other tools"
	steps[++count] = "all"
	for (i = 1; i <= count; i++) {
		s = steps[i]
		printf "%-12s %7s  %9d  %7d  %5d  %5d\n",
			s, elapsed[s], spent[s, "compile"], spent[s, "link"], spent[s, "test"], spent[s, "other"]
	}
	if (spent["all", "test"] > 0) {
		print "\nthe slowest packages, in processor seconds:"
	}
	fflush()
	for (name in packages) {
		printf "%6d %s\n", packages[name], name | "sort -n -r | sed -n 1,20p"
	}
}
