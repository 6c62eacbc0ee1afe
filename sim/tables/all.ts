/** CSV export. `RunRecord` runs a scenario and collects its data, and each `Table` turns that record into rows. */
import { DECISIONS, PROPOSALS } from './decision-tables.ts';
import { QUINTILES, LIFELINES, MONEY } from './money-tables.ts';
import { LOAD, NODE_TIMES, TRAFFIC } from './node-tables.ts';
import { POD_REPLICAS, POD_GAPS, POD_REQUESTS } from './pod-tables.ts';
import type { RunRecord } from './record.ts';
import { OUTCOMES, REJECTED_CANDIDATES, REQUESTS, STEPS } from './request-tables.ts';
import { CLUSTERS, FAULTS, NODES, PEERINGS, RUNS } from './run-tables.ts';
import { SERVING } from './serving-table.ts';
import { columnsOf, rowsOf, type Column, type Table } from './table.ts';
import { LEVELS, VOUCHES } from './trust-tables.ts';

export interface AnyTable {
  readonly name: string;
  readonly row: string;
  readonly header: readonly string[];
  readonly isBatched: boolean;
  readonly rows: (record: RunRecord) => string;
  readonly columns: readonly Omit<Column<unknown>, 'of'>[];
}

function anyTable<Row>(table: Table<Row>): AnyTable {
  const columns = columnsOf(table);
  return {
    name: table.name,
    row: table.row,
    header: columns.map(({ name }) => name),
    isBatched: table.isBatched === true,
    rows: (record) => rowsOf(table, record),
    columns,
  };
}

/** All tables, with `runs` first. */
export const TABLES: readonly AnyTable[] = [
  anyTable(RUNS),
  anyTable(REQUESTS),
  anyTable(FAULTS),
  anyTable(CLUSTERS),
  anyTable(NODES),
  anyTable(STEPS),
  anyTable(REJECTED_CANDIDATES),
  anyTable(OUTCOMES),
  anyTable(PEERINGS),
  anyTable(LOAD),
  anyTable(TRAFFIC),
  anyTable(NODE_TIMES),
  anyTable(POD_REQUESTS),
  anyTable(POD_REPLICAS),
  anyTable(POD_GAPS),
  anyTable(VOUCHES),
  anyTable(LEVELS),
  anyTable(DECISIONS),
  anyTable(PROPOSALS),
  anyTable(MONEY),
  anyTable(QUINTILES),
  anyTable(LIFELINES),
  anyTable(SERVING),
];
