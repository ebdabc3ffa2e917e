import { defineEngine, type Engine, type EngineSpec } from '@lockstep/contract/engine';
import { applyWebhook } from './apply.ts';
import { type WebhookFact, webhookFacts } from './facts.generated.ts';

/** The webhook engine without its routes, which features/events adds. */
export const webhookSpec: Omit<EngineSpec<WebhookFact>, 'class'> = {
  kind: 'webhooks',
  description: 'signed webhooks',
  facts: webhookFacts,
  apply: applyWebhook,
  routes: [],
};

export const webhookEngine: Engine = defineEngine(webhookSpec);
