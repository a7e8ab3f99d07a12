package render

import "strings"

// labels are the fixed texts of a report in one language.
type labels struct {
	tag                                   string // of the language, as in BCP 47
	colon, comma                          string
	report, request, data, summary        string
	assumptions, notes, parts, appendix   string
	value, task, source, partial, noRows  string
	computed, wordedBy, noModel, noReport string
}

var english = labels{
	tag: "en", colon: ": ", comma: ", ",
	report: "Report", request: "Request", data: "Data", summary: "Summary",
	assumptions: "Assumptions", notes: "Notes on the data and the text", parts: "Separate reports", appendix: "Appendix: queries",
	value: "Value", task: "Task", source: "Source", partial: "incomplete period", noRows: "The query returned no rows.",
	computed: "The numbers in this report were computed by the queries below.",
	wordedBy: "Model that worded the text", noModel: "The report contains no text from a language model.", noReport: "No report",
}

var chinese = labels{
	tag: "zh-CN", colon: "：", comma: "、",
	report: "报告", request: "需求", data: "数据", summary: "摘要",
	assumptions: "分析假设", notes: "数据与文字说明", parts: "分项报告", appendix: "附录：查询",
	value: "取值", task: "任务", source: "来源", partial: "不完整的期间", noRows: "该查询没有返回数据。",
	computed: "本报告中的数字均由以下查询计算得出。",
	wordedBy: "撰写文字的模型", noModel: "本报告不含语言模型撰写的文字。", noReport: "未生成报告",
}

// labelsFor returns the labels for a language like zh or zh-CN. The fallback is English.
func labelsFor(language string) labels {
	base, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(language), "_", "-"), "-")
	if base == "zh" {
		return chinese
	}
	return english
}
