// Adds the fields of an OpenAPI document to testdata/openbao-fields.txt. Existing fields stay, because clients of
// earlier versions still send them.
import { readFileSync, writeFileSync } from 'node:fs';
import { extractRequestFields, openBaoFieldsFile, readOpenBaoFields } from './request-fields.fixture.ts';

const usage = `Usage: npm run generate -- openbao-fields FILE

FILE is the response to GET /v1/sys/internal/specs/openapi from "bao server -dev", with each engine and auth method
mounted under its type.
`;

function addFields(file: string): void {
  const table = readOpenBaoFields();
  for (const [operation, fields] of extractRequestFields(JSON.parse(readFileSync(file, 'utf8')))) {
    const added = fields.filter((name) => !['list', 'scan', '*'].includes(name));
    if (added.length > 0) table.set(operation, [...new Set([...(table.get(operation) ?? []), ...added])].sort());
  }
  const header = readFileSync(openBaoFieldsFile, 'utf8').match(/^#.*/gm) ?? [];
  const rows = [...table].map(([operation, fields]) => `${operation} ${fields.join(' ')}`).sort();
  writeFileSync(openBaoFieldsFile, `${[...header, ...rows].join('\n')}\n`);
}

const [argument = '--help'] = process.argv.slice(2);
if (argument === '--help') process.stdout.write(usage);
else addFields(argument);
