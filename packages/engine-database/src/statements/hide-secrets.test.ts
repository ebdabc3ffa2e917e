import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { expect, test } from 'vitest';
import { bindStatement } from './bind-statement.ts';
import { redactStatementSecrets } from './hide-secrets.ts';
import type { SqlDialect } from './sql-segments.ts';

const password = `a'b\\c"d\`e$f;''\\\\g`;

test.each<[string, SqlDialect]>([
  ["IDENTIFIED BY '{{password}}'", 'mysql'],
  ['IDENTIFIED BY "{{password}}"', 'mysql'],
  ['IDENTIFIED BY {{password}}', 'mysql'],
  ["PASSWORD '{{password}}'", 'postgresql'],
  ["PASSWORD E'{{password}}'", 'postgresql'],
  ['x "{{password}}"', 'postgresql'],
])('masks a password with quotes in %s (%s)', (statement, dialect) => {
  const bound = bindStatement(statement, { password }, dialect);
  expect(redactStatementSecrets(bound, [password])).toBe(
    statement.replace(/(?<=BY ){{password}}/, "'{{password}}'").replace('{{password}}', '[secret]'),
  );
  // A truncated password must be masked too, because database errors may quote only part of a statement.
  expect(redactStatementSecrets(bound.slice(0, -4), [password])).toMatch(/\[secret\]$/);
});

test('fully masks a secret whose escaped forms share a prefix', () => {
  const verifier = 'SCRAM-SHA-256$4096:salt==$stored=:server=';
  expect(redactStatementSecrets(`PASSWORD '${verifier}'`, [verifier])).toBe("PASSWORD '[secret]'");
});

test('masks a long password in linear time', () => {
  const long = "€' ".repeat(1300);
  const startMs = readOwnThreadCpuMs();
  expect(redactStatementSecrets(`near ${long.slice(0, 900)}`, [long])).toBe('near [secret]');
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(200);
});
