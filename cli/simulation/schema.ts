import { jsonSchemaText } from '../../sim/scenario/json-schema.ts';

export function printSchema(): Promise<number> {
  process.stdout.write(jsonSchemaText('scenario.schema.json'));
  return Promise.resolve(0);
}
