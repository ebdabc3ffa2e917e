import {
  booleanField,
  durationField,
  type FieldSpec,
  type FieldsOf,
  type FieldValues,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { tokenTermFields } from '@lockstep/contract/token-terms';
import { unsupportedField } from '@lockstep/contract/unsupported-field';
import { pageSizeMax, pemLengthMax, serversMax, textMax } from './limits.ts';

const text = (description: string, max: number = textMax): FieldSpec<string | undefined> =>
  textField({ description, max });
const flag = (description: string): FieldSpec<boolean | undefined> => booleanField({ description });
const tlsVersions = ['tls10', 'tls11', 'tls12', 'tls13'];

interface Own {
  readonly url: readonly string[] | undefined;
  readonly userdn: string | undefined;
  readonly userattr: string | undefined;
  readonly userfilter: string | undefined;
  readonly upndomain: string | undefined;
  readonly groupdn: string | undefined;
  readonly groupattr: string | undefined;
  readonly groupfilter: string | undefined;
  readonly binddn: string | undefined;
  readonly bindpass: string | undefined;
  readonly certificate: string | undefined;
  readonly client_tls_cert: string | undefined;
  readonly client_tls_key: string | undefined;
  readonly tls_min_version: string | undefined;
  readonly tls_max_version: string | undefined;
  readonly dereference_aliases: string | undefined;
  readonly discoverdn: boolean | undefined;
  readonly anonymous_group_search: boolean | undefined;
  readonly starttls: boolean | undefined;
  readonly insecure_tls: boolean | undefined;
  readonly case_sensitive_names: boolean | undefined;
  readonly username_as_alias: boolean | undefined;
  readonly connection_timeout: number | undefined;
  readonly request_timeout: number | undefined;
  readonly max_page_size: number | undefined;
  readonly deny_null_bind: undefined;
  readonly use_token_groups: undefined;
  readonly use_pre111_group_cn_behavior: undefined;
}

const ownFields: FieldsOf<Own> = {
  url: listField({ description: 'ldap:// or ldaps:// addresses, tried in turn', max: serversMax }),
  userdn: text('Below which people stand, as ou=people,dc=example,dc=com'),
  userattr: text('The attribute that has the name by which people log in'),
  userfilter: text('Finds somebody by {{.UserAttr}} and {{.Username}}'),
  upndomain: text('People log in to the directory as name@domain'),
  groupdn: text('Below which groups stand'),
  groupattr: text('The attribute that has the name of a group'),
  groupfilter: text('Finds the groups of {{.UserDN}} or {{.Username}}'),
  binddn: text('Who looks people up'),
  bindpass: text('The password for that'),
  discoverdn: flag('Look people up as nobody in particular'),
  anonymous_group_search: flag('Look groups up as nobody in particular'),
  certificate: text("The directory's authority in PEM", pemLengthMax),
  client_tls_cert: text('A certificate to show to the directory, in PEM', pemLengthMax),
  client_tls_key: text('The key for that, in PEM', pemLengthMax),
  starttls: flag('Encrypt a connection to an ldap:// address before anything is said'),
  insecure_tls: flag("Take any server's certificate: passwords may then be read by others"),
  tls_min_version: textField({ description: 'The oldest TLS that will do', oneOf: tlsVersions }),
  tls_max_version: textField({ description: 'The newest', oneOf: tlsVersions }),
  connection_timeout: durationField({ description: 'How long to wait for a server before the next is asked' }),
  request_timeout: durationField({ description: 'How long to wait for an answer' }),
  max_page_size: integerField({
    description: 'Groups in one answer; 0 or -1 is all at once',
    min: -1,
    max: pageSizeMax,
  }),
  dereference_aliases: textField({
    description: 'When aliases in the directory are followed',
    oneOf: ['never', 'finding', 'searching', 'always'],
  }),
  case_sensitive_names: flag('Names under users/ and groups/ differ by case alone'),
  username_as_alias: flag('Identity knows people by the name that they type'),
  deny_null_bind: unsupportedField('a directory lets anybody in who gives no password', true),
  use_token_groups: unsupportedField(
    'nested groups are found by groupfilter, with member:1.2.840.113556.1.4.1941:={{.UserDN}}',
    false,
  ),
  use_pre111_group_cn_behavior: unsupportedField('names of groups are read as Vault does since 1.11', false),
};

export const configFields: FieldsOf<Own> & typeof tokenTermFields = { ...ownFields, ...tokenTermFields };
export type GivenConfig = Own & FieldValues<typeof tokenTermFields>;
