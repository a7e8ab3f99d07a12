package task

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAsksForFigures(t *testing.T) {
	for _, prompt := range []string{
		"请根据提供的销售数据生成季度分析报告", "各地区的销售额合计是多少？", "哪个产品销量最高", "对比去年和今年的收入", "按类别分类汇总",
		"统计每个月的订单数", "总结一下销售数据", "Quarterly sales analysis", "What is the total revenue per country?", "Top 10 artists",
		"Compare 2024 with 2025", "How many orders were there in each month?", "Which genre sells the most?", "Summarize the sales data",
		"Revenue by region", "Write a report on this table", "Erstelle einen Quartalsbericht",
	} {
		assert.True(t, asksForFigures(prompt), prompt)
	}
	for _, prompt := range []string{
		"把这份报告翻译成英文", "逐行分析情感", "分析每条评论的情感", "提取所有邮箱地址", "改写产品描述", "对这些评论进行分类", "你好",
		"Translate this report into French", "Rewrite the analysis", "Extract all totals", "Classify each row", "Summarize this text",
		"Analyze the sentiment of each review", "For every customer message, report the language", "Convert the report to JSON",
		"Fix the typos and report back", "Write a poem about our growth", "Who wrote this?", "Add a total column", "List all accounts",
	} {
		assert.False(t, asksForFigures(prompt), prompt)
	}
}

func TestDaysOfAReport(t *testing.T) {
	validate := func(from, to string) error {
		return (&Spec{Prompt: "Sales", DataURL: "https://tables.test/a.csv", Report: &Report{From: from, To: to}}).Validate()
	}
	assert.NoError(t, validate("2025-01-01", "2025-01-01"))
	assert.ErrorContains(t, validate("2025-02-30", ""), "report.from")
	assert.ErrorContains(t, validate("", "2025"), "report.to")
	assert.ErrorContains(t, validate("2025-02-01", "2025-01-01"), "is before report.from")
}
