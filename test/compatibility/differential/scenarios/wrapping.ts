import { type ApiRequest, type Fields, get, defineOperation, post, type Scenario } from '../scenario.ts';
import { createDelegateTokenRequest, writePolicy } from './steps.ts';

const save = { wrapped: 'wrap_info.token' };
const limits = [
  { max_wrapping_ttl: '1h' },
  { min_wrapping_ttl: '2h' },
  { min_wrapping_ttl: '1s', max_wrapping_ttl: '1h' },
  {},
];

const requireWrapping = (limit: Fields): ApiRequest =>
  writePolicy('delegate', { 'probe/admin': { capabilities: ['read'], ...limit } });
const read = (ttl: string): ApiRequest =>
  get('probe/admin', {
    token: '$delegate',
    headers: ttl === '' ? {} : { 'X-Vault-Wrap-TTL': ttl },
    isIndependent: true,
  });

/** Tests policies that require response wrapping, and that wrapping tokens are single-use. */
export const wrappingScenario: Scenario = {
  name: 'wrapping',
  setup: [requireWrapping({ max_wrapping_ttl: '1h' }), createDelegateTokenRequest, { ...read('1h'), save }],
  operations: [
    defineOperation('change limits', 1, [limits], requireWrapping),
    // Do not reuse these short-lived wrapping tokens in later requests. They could expire during the test.
    defineOperation('read with a short TTL', 3, [['', '0', '0s', '500ms', '1', '-1']], read),
    defineOperation('wrap', 4, [['1h', '3600', '3601', '2h']], (ttl) => ({ ...read(ttl), save })),
    defineOperation('unwrap', 1, [], () => post('sys/wrapping/unwrap', {}, { token: '$wrapped' })),
    defineOperation('unwrap for another client', 1, [], () =>
      post('sys/wrapping/unwrap', { token: '$wrapped' }, { token: '$delegate' }),
    ),
    defineOperation('look up', 1, [], () =>
      post('sys/wrapping/lookup', { token: '$wrapped' }, { token: '', isIndependent: true }),
    ),
    defineOperation('rewrap', 1, [[{ save }, {}]], (options) =>
      post('sys/wrapping/rewrap', { token: '$wrapped' }, options),
    ),
    defineOperation('revoke', 1, [], () => post('auth/token/revoke', { token: '$wrapped' })),
    defineOperation('misuse', 1, [['probe/admin', 'auth/token/lookup-self', 'cubbyhole/response']], (path) =>
      get(path, { token: '$wrapped' }),
    ),
  ],
};
