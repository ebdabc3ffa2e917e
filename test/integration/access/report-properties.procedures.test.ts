import { defineReportProperties } from './report-properties.fixture.ts';

defineReportProperties({ whoCan: 40, impact: 100, tighten: 40 });
