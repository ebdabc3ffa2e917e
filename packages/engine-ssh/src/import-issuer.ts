import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import type { FieldValues } from '@lockstep/contract/fields';
import {
  createImportRoute,
  type ImportDecision,
  importedIdField,
  overwriteField,
} from '@lockstep/contract/import-route';
import type { SshFact } from './facts.generated.ts';
import { addIssuer, addIssuerFields, renameIssuer } from './issuers.ts';
import { readIssuers } from './records.ts';

const { private_key, public_key, issuer_name, set_default } = addIssuerFields;
const fields = {
  issuer_id: importedIdField,
  private_key,
  public_key,
  issuer_name,
  set_default,
  overwrite: overwriteField,
};

/** Imports an issuer under its ID in the source Vault, because roles and URLs can refer to that ID. */
export const importIssuerRoute: Route<SshFact> = createImportRoute({
  path: 'issuers/:issuer_id',
  restrictedBy: ['issuers/import', 'issuer/:issuer_id'],
  summary: 'Import an issuer from the storage of another Vault, keeping its ID',
  fields,
  handle: importIssuer,
});

async function importIssuer(call: Call, request: FieldValues<typeof fields>): Promise<ImportDecision<SshFact>> {
  const { issuer_id: id, issuer_name: name } = request;
  if (request.private_key === '') throw fieldError('private_key', 'is required');
  const { issuers, defaultId } = readIssuers(call.state);
  const before = issuers.find((issuer) => issuer.id === id);
  const takesDefault = request.set_default && defaultId !== id;
  if (before === undefined) {
    const imported = { ...request, generate_signing_key: false, key_type: '', key_bits: 0 };
    const [added] = (await addIssuer(call, imported, { isDefault: false, id })).facts ?? [];
    if (added?.type !== 'issuerAdded')
      return { conflict: 'its key belongs to another issuer here; delete that issuer' };
    // A CA that was replaced here must not become the default again.
    const isDefault = takesDefault && (defaultId === '' || request.overwrite);
    const conflict = isDefault === takesDefault ? {} : { conflict: 'the default issuer differs here' };
    return { facts: [{ ...added, isDefault }], ...conflict };
  }
  const facts: readonly SshFact[] = [
    ...(before.name === name ? [] : (renameIssuer(call, { issuer_ref: id, issuer_name: name }).facts ?? [])),
    ...(takesDefault ? [{ type: 'defaultIssuerSet', id } as const] : []),
  ];
  if (facts.length > 0 && !request.overwrite) return { conflict: 'its name or the default issuer differs here' };
  return { facts };
}
