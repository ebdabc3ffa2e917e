// The ErrorResponse message (PostgreSQL manual, "Error and Notice Message Fields" and "PostgreSQL Error Codes").
import { FieldReader, terminate } from '../field-reader.ts';
import { DatabaseRefusal } from '../database-refusal.ts';
import { backend, encodeMessage } from './messages.ts';

export const sqlStates = {
  adminShutdown: '57P01',
  connectionFailure: '08006',
  invalidPassword: '28P01',
} as const;

/** The class of the codes with which a server rejects an account or its password. */
const invalidAuthorizationClass = '28';

/** Encodes an error of the relay itself, after which the connection closes. */
export function encodeFatalError(sqlState: string, message: string): Buffer {
  const fields = ['SFATAL', 'VFATAL', `C${sqlState}`, `Mlockstep relay: ${message.replaceAll('\0', '')}`];
  return encodeMessage(backend.errorResponse, ...fields.map(terminate), Buffer.of(0));
}

/** @throws {ProtocolError} */
export function parseErrorResponse(body: Buffer): DatabaseRefusal {
  const reader = new FieldReader(body);
  const fields = new Map<string, string>();
  for (let type = reader.readByte(); type !== 0; type = reader.readByte())
    fields.set(String.fromCodePoint(type), reader.readTerminated().toString());
  const concernsCredential = fields.get('C')?.startsWith(invalidAuthorizationClass) === true;
  return new DatabaseRefusal(fields.get('M') ?? '', encodeMessage(backend.errorResponse, body), concernsCredential);
}
