import type { FieldSpec } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { isSecretField, type SecretDeclarations } from '@lockstep/contract/secret-fields';

const multilineName = /statements$|certificates?$|_pem$|_cert$|_pubkeys$|^pem_|^crl$|^template$|(private|tls)_key$/;
const ineffectiveDescription = /^(Not supported|(Stored but has|Has) no effect)/;

/** Returns Vault's `x-vault-displayAttrs` extension for a request field, if it has any attributes. */
export function describeFieldDisplay(engine: SecretDeclarations, name: string, field: FieldSpec<unknown>): JsonObject {
  const isSecret = field.isSecret === true || isSecretField(engine, name);
  const attributes = {
    ...(field.type === 'string' && isSecret ? { sensitive: true } : {}),
    ...(multilineName.test(name) && ['string', 'list'].includes(field.type) ? { editType: 'textarea' } : {}),
    ...(ineffectiveDescription.test(field.description) ? { hidden: true } : {}),
  };
  return Object.keys(attributes).length === 0 ? {} : { 'x-vault-displayAttrs': attributes };
}
