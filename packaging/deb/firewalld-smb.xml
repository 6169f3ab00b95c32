<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>MicroCeph Mesh SMB gateway</short>
  <description>SMB shares on their default port.</description>
  <port protocol="tcp" port="445"/>
</service>
