import type { MutantRow } from '../mutant.ts';

export const mutants: readonly MutantRow[] = [
  [
    'txt-values-stay',
    'public-ca',
    'public-ca/txt-value-remains',
    ['/engine-public-ca/src/apply.ts', 'holders.length === 0 ? nowMs : undefined', 'undefined'],
  ],
  [
    'orders-have-no-pause',
    'public-ca',
    'public-ca/flood',
    ['/orders/order-history.ts', 'return untilMs > call.now ?', 'return false ?'],
  ],
  [
    'rotation-does-not-revoke',
    'public-ca',
    'public-ca/not-revoked',
    ['/engine-public-ca/src/apply.ts', 'isCompromised: true', 'isCompromised: false'],
  ],
  [
    'finalized-order-is-abandoned',
    'public-ca',
    'public-ca/certificate-count',
    [
      '/orders/continue-order.ts',
      "if (remote.status === 'valid')",
      "if (remote.status === 'valid' && certificate.retries === 0) return abandonOrder(context, ''); $&",
    ],
  ],
  [
    'published-key-differs',
    'public-ca',
    'public-ca/wrong-key',
    ['/orders/continue-order.ts', 'key: order.key,', 'key: latest?.key ?? order.key,'],
  ],
];
