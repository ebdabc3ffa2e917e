import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { listNewestAuditedActions } from './newest-actions.ts';
import { type AuditedAction, queryAuditTrail } from './query-trail.ts';
import { verifyAuditTrail } from './verify-trail.ts';

// Written by build 9449e75, which used other names for the fields `transport` and `unauthenticated`.
const file = join(import.meta.dirname, 'testdata', 'former-field-names.jsonl');
const read = { path: 'secret/data/a', displayName: 'ann', outcome: 'succeeded' };

describe('an audit file with the former field names', () => {
  it('verifies', async () => {
    expect(await verifyAuditTrail([file])).toMatchObject({ lines: 3, problems: [] });
  });

  it('is searchable by path', async () => {
    const actions: AuditedAction[] = [];
    for await (const action of queryAuditTrail([file], { path: 'secret/*' })) actions.push(action);
    expect(actions).toMatchObject([read]);
  });

  it('is listed with its summary of unauthenticated requests', async () => {
    const { actions } = await listNewestAuditedActions(file, { limit: 10, signal: new AbortController().signal });
    expect(actions).toMatchObject([{ operation: 'unknown', outcome: 'refused' }, read]);
  });
});
