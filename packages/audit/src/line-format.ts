import { booleanField, type FieldValues, parseFields, textField } from '@lockstep/contract/fields';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { linePrefixLengthMax } from './limits.ts';

/** Vault-compatible options that control the content of a device's lines. */
export interface AuditLineFormat {
  /**
   * Whether token accessors are logged in plain text (`hmac_accessor=false`). A logged accessor can be used to revoke
   * its token.
   */
  readonly showsAccessors: boolean;
  /** Whether list responses are logged as entry counts (`elide_list_responses`). */
  readonly elidesLists: boolean;
}

export const defaultLineFormat: AuditLineFormat = { showsAccessors: false, elidesLists: false };

const commonFields = {
  format: textField({ description: 'json', default: 'json', oneOf: ['json'] }),
  log_raw: booleanField({ description: 'Not supported', default: false }),
  hmac_accessor: booleanField({ description: 'Hash token accessors with HMAC', default: true }),
  elide_list_responses: booleanField({ description: 'Log only the entry count of list responses', default: false }),
  prefix: textField({ description: 'Text to prepend to each line', default: '', max: linePrefixLengthMax }),
  skip_test: booleanField({ description: 'Enable the device without a successful test write', default: false }),
} as const;

/** Parses the options common to all device types. The remaining options are returned, unparsed, in `own`. */
export function parseDeviceOptions(options: { readonly [name: string]: string }): {
  readonly form: AuditLineFormat;
  readonly prefix: string;
  readonly skipsTest: boolean;
  readonly own: { readonly [name: string]: string };
} {
  const isCommon = (name: string): boolean => Object.hasOwn(commonFields, name);
  const common = Object.entries(options).filter(([name]) => isCommon(name));
  const values: FieldValues<typeof commonFields> = parseFields(commonFields, Object.fromEntries(common)).values;
  if (values.log_raw)
    throw new LockstepError('invalid-input', 'log_raw is not supported: secrets are never written to an audit device');
  if (!/^[\x20-\x7e]*$/.test(values.prefix) || values.prefix.includes('{'))
    throw fieldError('prefix', 'must be printable ASCII without "{", which marks the start of an entry');
  return {
    form: { showsAccessors: !values.hmac_accessor, elidesLists: values.elide_list_responses },
    prefix: values.prefix,
    skipsTest: values.skip_test,
    own: Object.fromEntries(Object.entries(options).filter(([name]) => !isCommon(name))),
  };
}
