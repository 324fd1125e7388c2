package plants

var topics = []Plant{
	{
		Name:    "topic-link-breaks-in-silence",
		Mistake: "a member dials a broken link for topics again without telling its subscribers, who miss what was published meanwhile",
		Edits: []Edit{{
			File: "internal/feature/topic/sources.go",
			Old:  "src.confirmed = 0\n\tsrc.loseLocked()\n",
			New:  "src.confirmed = 0\n",
		}},
	},
}
