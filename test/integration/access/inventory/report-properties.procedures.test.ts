import { defineReportProperties } from './report-properties.fixture.ts';

defineReportProperties({ whoCan: 40, impact: 0, tighten: 40 });
