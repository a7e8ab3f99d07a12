"""Writes the Parquet files in this folder. Needs pandas, pyarrow, polars and duckdb."""

import duckdb
import pandas as pd
import polars as pl


def main() -> None:
    pd.DataFrame(
        {
            "kind": pd.Categorical(["x", "y"], ordered=True),
            "took": pd.to_timedelta([1, 100_000], unit="s"),
            "month": pd.period_range("1969-12", periods=2, freq="M"),
            "quarter": pd.period_range("1969-12", periods=2, freq="Q"),
            "week": pd.period_range("1970-01-01", periods=2, freq="W"),
        },
        index=pd.date_range("2020", periods=2, tz="Asia/Tokyo", name="when"),
    ).to_parquet("pandas.parquet")
    pl.DataFrame(
        {"signed": pl.Series([258, -(2**127)], dtype=pl.Int128), "unsigned": pl.Series([258, 2**128 - 1], dtype=pl.UInt128)}
    ).write_parquet("polars.parquet")
    duckdb.execute("""
        copy (
            select 'MULTIPOLYGON Z (((0 0 1, 1 0 1, 0 0 1)), EMPTY)'::geometry as shape,
                case i
                    when 0 then {'a': 1, 'b': ['x', null]}::variant
                    when 1 then {'a': 'text', 'z': date '2020-01-02'}::variant
                    when 2 then [1.50, 2.25]::variant
                    when 3 then null
                    else {'a': i, 'b': ['y']}::variant
                end as anything
            from range(7) t(i)
        ) to 'duckdb.parquet'
    """)


if __name__ == "__main__":
    main()
