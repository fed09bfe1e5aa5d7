// Starts a host and prints the address that it binds. The deployment's project file selects the host and the settings.
using System;
using System.IO;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

var project = File.ReadAllText("/app/Till.csproj");
try
{
    using IHost host = project.Contains("Sdk.Web")
        ? WebApplication.CreateBuilder(args).Build()
        : Host.CreateApplicationBuilder(args).Build();
    host.Start();
    Console.WriteLine("bound: " + Address(host.Services.GetRequiredService<IConfiguration>()));
    return 0;
}
catch (Exception error)
{
    // An unhandled exception would dump core.
    Console.WriteLine(error);
    return 1;
}

string Address(IConfiguration settings)
{
    if (project.Contains("Confluent.Kafka"))
        return "Kafka " + settings["Kafka:BootstrapServers"];
    if (project.Contains("RabbitMQ.Client"))
        return "RabbitMQ " + new Uri(settings.GetConnectionString("RabbitMq")).AbsoluteUri;
    var options = settings.GetSection("RabbitMq").Get<RabbitMqOptions>() ?? new();
    return $"RabbitMQ amqp://{options.Username}:{options.Password}@{options.Host}:{options.Port}/{options.VirtualHost}";
}

class RabbitMqOptions
{
    public string Host { get; set; } = "localhost";
    public int Port { get; set; } = 5672;
    public string VirtualHost { get; set; } = "/";
    public string Username { get; set; } = "guest";
    public string Password { get; set; } = "guest";
}
