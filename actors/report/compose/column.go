package compose

import (
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

// column is a column of a dataset.
type column struct {
	sqltool.ColumnInfo
	role role
}

// role says what a report can do with a column.
type role uint8

const (
	unused      role = iota // empty, or an id that is a number
	dateRole                // a date, or the number of a year
	calendar                // the number of a month, a weekday or the like
	category                // short text
	freeText                // long text
	amountRole              // money that can be added up
	quantity                // a count that can be added up
	priceRole               // money for one unit
	levelRole               // a rate, a score or a stock: only its average has a meaning
	otherNumber             // a number of unknown meaning, which is averaged
)

// Words in the names of columns.
const (
	idWords wordList = "id uuid no nr code zip zipcode postal postcode phone fax sku key isbn ean lat latitude lon lng longitude " +
		"*nummer *belegnr *kundennr *artikelnr plz 编号 单号 序号 工号 学号 账号 代码 编码 邮编 电话 手机 经度 纬度"
	entityWords wordList = "number num index row rank invoice order customer user account store shop product " +
		"item employee ticket region version"
	yearWords  wordList = "year yr fy jahr année año 年"
	monthWords wordList = "month monat mois mes 月"
	timeWords  wordList = "month quarter week weekday day hour monat quartal 月 月份 季度 周 星期 日"
	levelWords wordList = "rate ratio percent percentage pct share avg average mean median min max per score rating stars grade nps " +
		"satisfaction temperature temp humidity pressure speed age tenure height level margin discount balance stock inventory headcount " +
		"population salary wage latency duration *temperatur *rabatt *quote *bestand *gehalt *bewertung " +
		"率 比 均 评分 得分 分数 成绩 星级 满意度 温度 气温 湿度 年龄 指数 系数 折扣 余额 库存 工资 薪 时长"
	priceWords   wordList = "price unitprice unit_cost *preis prix precio prezzo 单价 价格 售价 定价"
	totalWords   wordList = "total subtotal extended *gesamt *summe 总 合计 小计"
	revenueWords wordList = aboutSales + " amount 金额 *betrag montant importe"
	amountWords  wordList = revenueWords + " " + totalWords + " cost costs profit income expense expenses spend spent " +
		"spending budget actual payment paid fee fees tax freight *kosten *gewinn *ausgaben 额 成本 利润 费 支出 预算"
	quantityWords wordList = "quantity qty units *menge *anzahl stück quantité cantidad 数量 销量 件数"
	countWords    wordList = "count number_of volume rainfall precipitation consumption kwh 数 量 人次"
)

// chineseNames translates frequent names of columns.
var chineseNames = map[string]string{
	"country": "国家", "city": "城市", "region": "地区", "genre": "流派", "artist": "艺人", "track": "曲目", "product": "产品",
	"category": "类别", "customer": "客户", "channel": "渠道", "department": "部门", "store": "门店", "brand": "品牌", "status": "状态",
	"quantity": "数量", "price": "价格", "unit price": "单价", "amount": "金额", "revenue": "收入", "sales": "销售额", "cost": "成本",
	"profit": "利润", "rating": "评分", "score": "得分", "salary": "工资", "temperature": "温度", "comment": "评论",
}

// roleOf classifies a column of a table with so many rows.
func roleOf(c *sqltool.ColumnInfo, rows int) role {
	switch {
	case c.Distinct == 0:
		return unused
	case c.Type == typed.Date || c.Type == typed.Timestamp:
		return dateRole
	case c.Type == typed.Text && isFreeText(c, rows):
		return freeText
	case c.Type == typed.Text:
		return category
	}
	return roleOfNumber(c, rows)
}

// isFreeText tells whether the cells are sentences rather than names.
func isFreeText(c *sqltool.ColumnInfo, rows int) bool {
	var words, hanCharacters int
	for _, v := range c.Frequent {
		s, _ := v.Value.(string)
		words += len(strings.Fields(s))
		hanCharacters += len(slices.DeleteFunc([]rune(s), func(r rune) bool { return !isHan(r) }))
	}
	n := len(c.Frequent)
	if (asksThemes + " comment review text message note notes remark remarks *kommentar 备注 内容 留言 建议").in(c.Name) {
		return c.Distinct > 5 && (words >= 3*n || hanCharacters >= 5*n)
	}
	isName := wordList("name title address 名称 地址").in(c.Name)
	return !isName && c.Distinct*3 > min(rows-c.Missing, 300) && (c.MeanLength >= 30 && words >= 5*n || hanCharacters >= 14*n)
}

func roleOfNumber(c *sqltool.ColumnInfo, rows int) role {
	low, _ := c.Min.(float64)
	high, _ := c.Max.(float64)
	words := wordsOf(c.Name)
	whole := c.Type == typed.Integer && c.Unit == ""
	isYear := whole && low >= 1900 && high <= 2100
	isSerial := rows > 5 && c.Distinct*10 >= rows*9 && high-low < 1.2*float64(c.Distinct)
	switch name := c.Name; {
	case c.Unit == typed.Percent:
		return levelRole
	case isYear && yearWords.in(name) && !amountWords.in(name):
		return dateRole
	case whole && high <= 53 && len(words) == 1 && slices.Contains(strings.Fields(string(timeWords)), words[0]):
		return calendar
	case c.Unit == "" && idWords.in(name) && !wordList("no_of").in(name):
		return unused
	case priceWords.in(name) && !totalWords.in(name):
		return priceRole
	case levelWords.in(name):
		return levelRole
	case c.Unit == "" && (quantityWords + " count number_of no_of").in(name):
		return quantity
	case amountWords.in(name) || c.Unit != "":
		return amountRole
	case countWords.in(name):
		return quantity
	case whole && (isYear || entityWords.in(name) || isSerial):
		return unused
	case whole && low >= 0 && strings.HasSuffix(name, "s") && !wordList("status class ms seconds days years").in(name): // like visits
		return quantity
	}
	return otherNumber
}

func (c *column) sql() string { return sqltool.QuoteName(c.Name) }

func (c *column) isNumber() bool { return c.Type == typed.Integer || c.Type == typed.Number }

func (c *column) isMeasure() bool { return c.role >= amountRole }

func (c *column) isAdditive() bool { return c.role == amountRole || c.role == quantity }

// dateRange returns the first and the last day of a column with dates or years.
func (c *column) dateRange() (first, last time.Time) {
	parse := func(v any) time.Time {
		if y, ok := v.(float64); ok {
			return dateOf(int(y), 1, 1)
		}
		s, _ := v.(string)
		t, _ := time.Parse(time.DateOnly, s[:min(len(s), len(time.DateOnly))]) // The step sql writes only valid dates.
		return t
	}
	return parse(c.Min), parse(c.Max)
}

// format returns how the values of the column are written.
func (c *column) format() format {
	low, _ := c.Min.(float64)
	high, _ := c.Max.(float64)
	limit := 2
	if max(high, -low) < 1 {
		limit = 6
	}
	f := format{decimals: min(c.Decimals, limit), unit: c.Unit}
	if f.decimals == 1 && (c.role == amountRole || c.role == priceRole) {
		f.decimals = 2
	}
	return f
}
