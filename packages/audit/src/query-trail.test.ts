import { expect, test } from 'vitest';
import { createAuditedActionSelector, listParts, parseAuditedAction } from './query-trail.ts';

const time = '2027-01-04T12:00:00Z';
const chain = { run: 'a', sequence: 1, previous: '' };
const lines = ['web-1', 'web-2'].flatMap((name) => [
  { time, type: 'response', login: { host: `host-${name}` }, request: { path: `database/creds/${name}` } },
  {
    time,
    type: 'response',
    request: { path: 'sys/hosts/self/deliver' },
    response: { deliveries: [{ host: name, reads: [{ path: `secret/data/${name}` }] }] },
  },
]);

test.each(['web-1', 'host-web-1'])('the host %s has both its deliveries and the requests of its services', (host) => {
  const select = createAuditedActionSelector({ host });
  const paths = lines
    .flatMap((line) => parseAuditedAction(JSON.stringify({ ...line, chain })) ?? [])
    .flatMap((line) => [line, ...listParts(line)])
    .flatMap((line) => select(line)?.path ?? []);
  expect(paths).toEqual(['database/creds/web-1', 'secret/data/web-1']);
});

test.each([
  ['outcome-unknown: leadership was lost', 'unknown'],
  ['internal', 'unknown'],
  ['internal: internal error', 'unknown'],
  ['no-leader: internal: outcome-unknown', 'refused'],
  ['denied: permission denied', 'refused'],
])('a response with the error "%s" has the outcome %s', (error, outcome) => {
  const line = { time, type: 'response', request: { path: 'secret/data/web' }, error, chain };
  expect(parseAuditedAction(JSON.stringify(line))?.action).toMatchObject({ outcome, error });
});
