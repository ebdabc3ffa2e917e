import { STATUS_CODES } from 'node:http';
import { describe, expect, it } from 'vitest';
import { assert, errorTable, fieldError, getErrorCode, getErrorMessage, LockstepError } from './errors.ts';

interface Row {
  readonly grpc: string;
  readonly http: number;
  readonly exit: number;
  readonly refused: boolean;
}
const rows: readonly (readonly [string, Row])[] = Object.entries(errorTable);

/** google.rpc.Code, without OK: https://github.com/googleapis/googleapis, google/rpc/code.proto */
const grpcNames = [
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'UNAUTHENTICATED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
];

describe('errorTable', () => {
  it.each(rows)('maps %s to valid statuses', (code, row) => {
    expect(code).toMatch(/^[a-z]+(-[a-z]+)*$/);
    expect(grpcNames).toContain(row.grpc);
    expect(STATUS_CODES).toHaveProperty(String(row.http));
    expect(row.http).toBeGreaterThanOrEqual(400);
    expect([1, 2]).toContain(row.exit);
  });

  it('uses automatically retried statuses only for requests that had no effect', () => {
    for (const [code, row] of rows) {
      if (row.http === 503 || row.grpc === 'UNAVAILABLE' || row.http === 429) expect(row.refused, code).toBe(true);
    }
  });

  it('marks an unknown outcome as possibly applied', () => {
    expect(errorTable['outcome-unknown']).toMatchObject({ grpc: 'UNKNOWN', http: 409, refused: false });
  });
});

describe('LockstepError', () => {
  it('carries a code, message, cause and response body', () => {
    const cause = new Error('socket closed');
    const error = new LockstepError('unavailable', 'postgres refused the login', { cause, replyBody: { data: null } });
    expect(error).toMatchObject({ code: 'unavailable', name: 'LockstepError', cause, replyBody: { data: null } });
    expect(String(error)).toBe('LockstepError: postgres refused the login');
  });

  it('names the invalid field in the message and in a property', () => {
    const error = fieldError('ttl', 'must not be negative');
    expect(error).toMatchObject({ code: 'invalid-input', message: 'ttl must not be negative', field: 'ttl' });
    expect(new LockstepError('denied', 'permission denied').field).toBeUndefined();
  });

  it('omits the cause property if there is no cause', () => {
    expect(new LockstepError('denied', 'permission denied')).not.toHaveProperty('cause');
  });
});

describe('assert', () => {
  it('throws a plain Error, so that a bug is not reported as invalid input', () => {
    expect(() => assert(false, 'term went back')).toThrow(new Error('invariant broken: term went back'));
    expect(() => assert(false, 'x')).not.toThrow(LockstepError);
    expect(() => assert(true, 'x')).not.toThrow();
  });
});

it.each([
  [Object.assign(new Error('gone'), { code: 'ENOENT' }), 'ENOENT', 'gone'],
  [new DOMException('too late', 'TimeoutError'), undefined, 'too late'],
  ['text', undefined, 'text'],
])('reads the code and the message of %s', (error, code, message) => {
  expect([getErrorCode(error), getErrorMessage(error)]).toEqual([code, message]);
});
